components:
  cache:
    driver: ./driver.mjs
    maxGarbage: 10                   # a field of the driver; the others are those of every process
    ports: 7811
    recover: { ladder: [compact, restart, page], cooldown: 1s }
    verify:
      - { soak: 1s }
