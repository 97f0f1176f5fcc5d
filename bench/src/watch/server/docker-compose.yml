# The image has only the programs and their libraries. Node.js and its packages are mounted, which makes a new image cheap.
x-node: &node
  image: backend
  init: true
  env_file: backend.env
  extra_hosts: ["mail.example:192.0.2.2"]
  volumes: ["/usr/local/bin/node:/bin/node:ro", "/opt/checkout/node_modules:/app/node_modules:ro"]

services:
  mailer:
    <<: *node
    command: node /app/mailer.mjs
    restart: unless-stopped
  search:
    <<: *node
    command: node /app/search.mjs
    ports: ["127.0.0.1:8081:8080"]
    restart: unless-stopped
