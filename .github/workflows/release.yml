# Builds what a release consists of, and attaches it to a draft. It publishes to no registry.
# This workflow has never run. Only actionlint has checked it.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: azure/setup-helm@v4
      - uses: docker/setup-qemu-action@v3
      - name: Check that the tag, the package and the chart name one version
        run: |
          version=$(node -p 'require("./package.json").version')
          test "$GITHUB_REF_NAME" = "v$version"
          grep -Fx "appVersion: $version" containers/chart/Chart.yaml
          grep -Fx "image: reknit-member:$version" containers/chart/values.yaml
      - run: npm cit
      - name: Build the package and the chart
        run: |
          mkdir -p dist/release
          helm lint --strict containers/chart
          helm package containers/chart --destination dist/chart
          mv dist/chart/reknit-*.tgz "dist/release/reknit-chart-${GITHUB_REF_NAME#v}.tgz"
          npm pack --pack-destination dist/release
      - name: Build the tarballs and the images
        run: |
          image=reknit-member:${GITHUB_REF_NAME#v}
          for arch in x64 arm64; do
            platform=linux/${arch/x64/amd64}
            npm run tarball -- --arch "$arch" "dist/release/reknit-linux-$arch.tar.gz"
            docker build --platform "$platform" --build-arg "ARCH=$arch" -f containers/Containerfile -t "$image" dist/release
            docker run --rm --platform "$platform" "$image" node --version
            docker save --output "dist/release/reknit-image-$arch.tar" "$image"
          done
          gzip dist/release/*.tar
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: dist/release
          if-no-files-found: error

  # Only this job may write, and it runs no code of the project or its dependencies.
  draft:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - name: Attach the files to a draft
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum reknit-* > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --notes '' reknit-* SHA256SUMS
