# Prometheus for the cluster of compose.yml.
global:
  scrape_interval: 15s
rule_files: [../alerts.yml]
scrape_configs:
  - job_name: eddy
    static_configs:
      - targets: ["n1:7480", "n2:7480", "n3:7480", "n4:7480", "n5:7480"]
