# Scrapes three Merlion nodes. [http] listen in maild.conf must be reachable from Prometheus, but not from the Internet.
rule_files: [/usr/share/merlion/alerts.yml]
scrape_configs:
  - job_name: merlion
    scrape_interval: 10s
    static_configs:
      - targets: ["192.0.2.11:9180", "192.0.2.12:9180", "192.0.2.13:9180"]
