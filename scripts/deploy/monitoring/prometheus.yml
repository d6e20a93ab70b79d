# Prometheus configuration for the three nodes of `npm start`:
#
#   prometheus --config.file scripts/deploy/monitoring/prometheus.yml --storage.tsdb.path data/prometheus --web.listen-address 127.0.0.1:9090
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # Use one job per cluster. The alert rules match jobs whose names begin with "cartwheel".
  - job_name: cartwheel
    # If the default user has a password:
    # basic_auth:
    #   username: prometheus
    #   password_file: /etc/prometheus/cartwheel-password
    static_configs:
      # The console-port of every node.
      - targets: ["127.0.0.1:8001", "127.0.0.1:8002", "127.0.0.1:8003"]
