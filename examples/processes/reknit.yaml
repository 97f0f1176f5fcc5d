# Three instances of one program. `reknit config check` tells whether this is right; `reknit up -f reknit.yaml` runs it.
data: .reknit/web                    # apart from a cluster that runs in .reknit
components:
  web:
    driver: process
    command: node server.mjs
    instances: 3
    ports: 7801                      # web-1 here, web-2 on 7802, web-3 on 7803; each finds its own in PORT
    # Ten bad answers in a row, or a silence as long as ten of them (3 s), count as a failure.
    detect:
      - { http: "http://127.0.0.1:${port}/health", every: 200ms, timeout: 300ms, failures: 10 }
      - { log: "heap is nearly full" }
    stop: { grace: 1s }               # SIGTERM, and SIGKILL after that
    recover: { mode: active, budget: 5 per 10m }
    verify:
      - { http: "http://127.0.0.1:${port}/" }
      - { soak: 1s }
