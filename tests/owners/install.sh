#!/bin/sh
# Usage: install.sh. Installs the Debian of the test machine unless it is there, and prints its folder.
# The folder holds `root`, with systemd, Docker and four servers, and the contents of two images: `app` and `servers`.
set -eu
release=${DEBIAN_RELEASE:-bookworm}
cache=${TESTS_CACHE:-/var/cache/reknit-tests}
system=$cache/$release-$(sha1sum <"$0" | cut -c1-8)
work=$system.unfinished root=$system.unfinished/root

if [ "${1-}" != --isolated ]; then
  mkdir -p "$cache"
  # The namespaces end the mounts and the processes of an installation that was interrupted.
  [ -d "$system" ] || flock "$cache" unshare --mount --pid --mount-proc --kill-child sh "$0" --isolated >&2
  exec echo "$system"
fi

[ ! -d "$system" ] || exit 0
rm -rf "$work"
mkdir "$work"
export DEBIAN_FRONTEND=noninteractive

install() {
  unshare --mount sh -c 'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"' "$root" apt-get install -y --no-install-recommends "$@"
  chroot "$root" apt-get clean
}

keep_as_image() {
  mkdir "$work/$1"
  tar -C "$root" -c --exclude=./usr/share/doc --exclude=./usr/share/locale --exclude=./usr/share/man --exclude='./var/lib/apt/lists/*' . |
    tar -C "$work/$1" -x --numeric-owner
}

debootstrap --variant=minbase "$release" "$root"
# No package starts its server during the installation.
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
chmod +x "$root/usr/sbin/policy-rc.d"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe-io"

install ca-certificates curl iproute2 libatomic1 libstdc++6 procps tini
keep_as_image app
install nginx postgresql redis-server mariadb-server
keep_as_image servers
# Since Debian 13, Docker's client is a package of its own.
install systemd-sysv dbus docker.io docker-compose $(chroot "$root" apt-cache pkgnames docker-cli | grep -x docker-cli)
rm "$root/usr/sbin/policy-rc.d"
mv "$work" "$system"
