# Scrapes the member and the agent of each machine. Paths are relative to this file. "reknit init" writes a copy, with a file for
# each machine in targets/ and a certificate in certs/. Each target has the labels job (reknit-member or reknit-agent), cluster and host.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: reknit
    file_sd_configs: [{ files: [targets/*.json] }]
    scheme: https
    tls_config: { ca_file: certs/ca.pem, cert_file: certs/cert.pem, key_file: certs/key.pem }
