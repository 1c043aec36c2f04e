# What Prometheus needs to know of a cluster of three on this machine.
global: {scrape_interval: 10s, evaluation_interval: 10s}
# Add a program's NAME.rules.yml together with its scrape job: the scheduler's rules alert while nothing exports its metrics.
rule_files: [conclave.rules.yml]
scrape_configs:
  - job_name: conclave
    static_configs:
      - targets: ["127.0.0.1:7402", "127.0.0.1:7412", "127.0.0.1:7422"]
