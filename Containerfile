# An image of the agent with everything that it runs. Build and run it on Linux x64:
#
#   npm run tarball && podman build -t reknit .
#   podman run -d --network host --stop-timeout 120 -v /etc/reknit:/etc/reknit -v /var/lib/reknit:/var/lib/reknit \
#     reknit up -f /etc/reknit/reknit.yaml --host a
FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates libatomic1 tini && rm -rf /var/lib/apt/lists/*
ADD dist/reknit-linux-x64.tar.gz /opt/
RUN ln -s /opt/reknit/bin/reknit /usr/local/bin/reknit
WORKDIR /var/lib/reknit
VOLUME /var/lib/reknit
# The children of a replaced agent become orphans, and tini reaps them when they end. It passes SIGTERM to "reknit up" alone,
# which stops everything in order.
ENTRYPOINT ["tini", "--", "reknit"]
CMD ["up", "-f", "/etc/reknit/reknit.yaml"]
