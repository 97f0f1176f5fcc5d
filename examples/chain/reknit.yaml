components:
  web:
    command: node relay.mjs 8101 http://127.0.0.1:8102
    detect: [{ http: "http://127.0.0.1:8101" }]
    recover: { dependsOn: api }
  api:
    command: node relay.mjs 8102 http://127.0.0.1:8103
    detect: [{ http: "http://127.0.0.1:8102" }]
    recover: { dependsOn: db }
  db:
    command: node db.mjs 8103
    detect: [{ http: "http://127.0.0.1:8103" }]
