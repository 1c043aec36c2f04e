# `promtool test rules discovery.rules_test.yml`
rule_files: [discovery.rules.yml]
evaluation_interval: 1m
tests:
  - name: ConclaveDiscoveryDown
    interval: 1m
    input_series:
      - {series: 'up{job="conclave-discovery",instance="a"}', values: "0x9 1x9"}
      - {series: 'up{job="conclave-discovery",instance="b"}', values: "1x19"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryDown
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "conclave-discovery on a is unreachable", "description": "If it is an agent, its services are no longer registered. Check the machine and the unit's log."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryDown
        exp_alerts: []
  - name: ConclaveDiscoveryRestarting
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="conclave-discovery",instance="a"}', values: "0+60x9 540x20"}
      - {series: 'process_start_time_seconds{job="conclave-discovery",instance="b"}', values: "0x4 300x25"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryRestarting
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "conclave-discovery on a keeps restarting", "description": "It has started more than three times in 15 minutes. The unit's log has the cause."}
      - eval_time: 28m
        alertname: ConclaveDiscoveryRestarting
        exp_alerts: []
  - name: ConclaveDiscoveryLongMaintenance
    interval: 4m
    input_series:
      - {series: 'conclave_discovery_agent_maintenance{job="conclave-discovery",instance="a"}', values: "1x370 0x9"}
      - {series: 'conclave_discovery_agent_maintenance{job="conclave-discovery",instance="b"}', values: "0x350 1x29"}
    alert_rule_test:
      - eval_time: 1450m
        alertname: ConclaveDiscoveryLongMaintenance
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "The machine of the agent on a has been in maintenance for a day", "description": "Its instances get no traffic. Run conclave-discovery ls for the reason."}
      - eval_time: 1500m
        alertname: ConclaveDiscoveryLongMaintenance
        exp_alerts: []
  - name: ConclaveDiscoveryServiceDown
    interval: 1m
    input_series:
      # a takes no traffic, and b drains for ten minutes.
      - {series: 'conclave_discovery_agent_serving{job="conclave-discovery",instance="a",service="web",id="web-a"}', values: "0x19"}
      - {series: 'conclave_discovery_agent_serving{job="conclave-discovery",instance="b",service="web",id="web-b"}', values: "0x9 1x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryServiceDown
        exp_alerts:
          - exp_labels: {"severity": "critical", "job": "conclave-discovery", "service": "web"}
            exp_annotations: {"summary": "No instance of web takes traffic", "description": "Its instances are unhealthy, drained or have weight 0. Run conclave-discovery show for the causes."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryServiceDown
        exp_alerts: []
  - name: ConclaveDiscoveryAgentsVanished
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_render_kept_instances{job="conclave-discovery",instance="a"}', values: "0x7 3 0x9"}
      - {series: 'conclave_discovery_dns_kept_instances{job="conclave-discovery",instance="b"}', values: "0x7 3 0x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryAgentsVanished
        exp_alerts:
          - exp_labels: {"severity": "critical", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "a has seen many agents vanish together", "description": "Their instances still get traffic, unchecked, until --outage-grace ends. Check the agents' network, user and certificates."}
          - exp_labels: {"severity": "critical", "job": "conclave-discovery", "instance": "b"}
            exp_annotations: {"summary": "b has seen many agents vanish together", "description": "Their instances still get traffic, unchecked, until --outage-grace ends. Check the agents' network, user and certificates."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryAgentsVanished
        exp_alerts: []
  - name: ConclaveDiscoveryNeverPassed
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_agent_never_passed{job="conclave-discovery",instance="c",service="db",id="primary"}', values: "1x19"}
      - {series: 'conclave_discovery_agent_idle_role{job="conclave-discovery",instance="c",service="db",id="primary"}', values: "1x19"}
      - {series: 'conclave_discovery_agent_never_passed{job="conclave-discovery",instance="a",service="web",id="web-1"}', values: "1x9 0x9"}
      - {series: 'conclave_discovery_agent_never_passed{job="conclave-discovery",instance="b",service="web",id="web-2"}', values: "0x19"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryNeverPassed
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a", "service": "web", "id": "web-1"}
            exp_annotations: {"summary": "Instance web-1 of web has never passed its checks", "description": "Its deployment has probably failed. Run conclave-discovery show for the failing checks and their output."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryNeverPassed
        exp_alerts: []
  - name: ConclaveDiscoveryInstanceUnhealthy
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_agent_healthy{job="conclave-discovery",instance="c",service="db",id="primary"}', values: "0x19"}
      - {series: 'conclave_discovery_agent_idle_role{job="conclave-discovery",instance="c",service="db",id="primary"}', values: "1x19"}
      - {series: 'conclave_discovery_agent_healthy{job="conclave-discovery",instance="a",service="web",id="web-1"}', values: "0x9 1x9"}
      - {series: 'conclave_discovery_agent_healthy{job="conclave-discovery",instance="b",service="web",id="web-2"}', values: "0x19"}
      - {series: 'conclave_discovery_agent_draining{job="conclave-discovery",instance="b",service="web",id="web-2"}', values: "1x19"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryInstanceUnhealthy
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a", "service": "web", "id": "web-1"}
            exp_annotations: {"summary": "Instance web-1 of web is unhealthy", "description": "Run conclave-discovery show for the failing checks and their output. Drain the instance during maintenance."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryInstanceUnhealthy
        exp_alerts: []
  - name: ConclaveDiscoveryIdClash
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_agent_id_clash{job="conclave-discovery",instance="a",service="web",id="web-1"}', values: "1x9 0x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryIdClash
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a", "service": "web", "id": "web-1"}
            exp_annotations: {"summary": "Two machines register web with the id web-1", "description": "Only one of them gets traffic; conclave-discovery show names both. Give each its own id, or each agent its own --host."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryIdClash
        exp_alerts: []
  - name: ConclaveDiscoveryNotRegistered
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_agent_started{job="conclave-discovery",instance="a"}', values: "0x4 1x14"}
      - {series: 'conclave_discovery_agent_registered{job="conclave-discovery",instance="a",service="web",id="web-1"}', values: "_x5 0x4 1x9"}
      - {series: 'conclave_discovery_agent_registered{job="conclave-discovery",instance="b",service="web",id="web-2"}', values: "0x19"}
      - {series: 'conclave_discovery_agent_id_clash{job="conclave-discovery",instance="b",service="web",id="web-2"}', values: "1x19"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryNotRegistered
        exp_alerts:
          - exp_labels: {"severity": "critical", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "The agent on a cannot register its services", "description": "The cluster is unreachable or rejects the agent's requests. The agent's log has the cause."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryNotRegistered
        exp_alerts: []
  - name: ConclaveDiscoveryInvalidFile
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_agent_invalid_files{job="conclave-discovery",instance="a"}', values: "2x9 0x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryInvalidFile
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "The agent on a has rejected a service file", "description": "The service is missing, or keeps its previous definition until the agent restarts. The agent's log has the cause."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryInvalidFile
        exp_alerts: []
  - name: ConclaveDiscoveryDnsStale
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_dns_stale{job="conclave-discovery",instance="a"}', values: "1x9 0x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryDnsStale
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "The DNS server on a has lost the cluster", "description": "It answers with the instances that it saw last. Check the cluster and the network."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryDnsStale
        exp_alerts: []
  - name: ConclaveDiscoveryDnsIncomplete
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_dns_unserved_instances{job="conclave-discovery",instance="a"}', values: "1x4 0x14"}
      - {series: 'conclave_discovery_dns_unresolved_hosts{job="conclave-discovery",instance="a"}', values: "0x4 1x4 0x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryDnsIncomplete
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "The DNS server on a cannot serve some instances", "description": "An address, name or tag does not fit DNS, or a host name does not resolve. The server's log names the instance."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryDnsIncomplete
        exp_alerts: []
  - name: ConclaveDiscoveryRenderStale
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_render_stale{job="conclave-discovery",instance="a"}', values: "1x9 0x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryRenderStale
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "render on a cannot read from the cluster", "description": "Its file keeps the instances that it saw last. Check the cluster, the network and the user's rights; the log has the cause."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryRenderStale
        exp_alerts: []
  - name: ConclaveDiscoveryRenderFailing
    interval: 1m
    input_series:
      - {series: 'conclave_discovery_render_failing{job="conclave-discovery",instance="a"}', values: "1x9 0x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveDiscoveryRenderFailing
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave-discovery", "instance": "a"}
            exp_annotations: {"summary": "render on a cannot update or reload its file", "description": "The template, --check, the write or --reload fails, so changes do not take effect. The log has the cause."}
      - eval_time: 12m
        alertname: ConclaveDiscoveryRenderFailing
        exp_alerts: []
