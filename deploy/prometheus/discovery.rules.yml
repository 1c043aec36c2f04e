# Alerts for conclave-discovery. Load it with rule_files in prometheus.yml, and scrape the --metrics addresses of agent,
# dns and render as the job conclave-discovery.
# `promtool test rules discovery.rules_test.yml` shows each of them in action.
groups:
  - name: conclave-discovery
    rules:
      - alert: ConclaveDiscoveryDown
        expr: up{job="conclave-discovery"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "conclave-discovery on {{ $labels.instance }} is unreachable"
          description: "If it is an agent, its services are no longer registered. Check the machine and the unit's log."

      - alert: ConclaveDiscoveryRestarting
        expr: changes(process_start_time_seconds{job="conclave-discovery"}[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "conclave-discovery on {{ $labels.instance }} keeps restarting"
          description: "It has started more than three times in 15 minutes. The unit's log has the cause."

      - alert: ConclaveDiscoveryLongMaintenance
        expr: conclave_discovery_agent_maintenance == 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "The machine of the agent on {{ $labels.instance }} has been in maintenance for a day"
          description: "Its instances get no traffic. Run conclave-discovery ls for the reason."

      - alert: ConclaveDiscoveryServiceDown
        expr: max by (job, service) (conclave_discovery_agent_serving) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No instance of {{ $labels.service }} takes traffic"
          description: "Its instances are unhealthy, drained or have weight 0. Run conclave-discovery show for the causes."

      - alert: ConclaveDiscoveryAgentsVanished
        expr: conclave_discovery_render_kept_instances > 0 or conclave_discovery_dns_kept_instances > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has seen many agents vanish together"
          description: "Their instances still get traffic, unchecked, until --outage-grace ends. Check the agents' network, user and certificates."

      - alert: ConclaveDiscoveryNeverPassed
        expr: conclave_discovery_agent_never_passed == 1 unless conclave_discovery_agent_idle_role == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Instance {{ $labels.id }} of {{ $labels.service }} has never passed its checks"
          description: "Its deployment has probably failed. Run conclave-discovery show for the failing checks and their output."

      - alert: ConclaveDiscoveryInstanceUnhealthy
        expr: conclave_discovery_agent_healthy == 0 unless conclave_discovery_agent_never_passed == 1 unless conclave_discovery_agent_draining == 1 unless conclave_discovery_agent_idle_role == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Instance {{ $labels.id }} of {{ $labels.service }} is unhealthy"
          description: "Run conclave-discovery show for the failing checks and their output. Drain the instance during maintenance."

      - alert: ConclaveDiscoveryIdClash
        expr: conclave_discovery_agent_id_clash == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Two machines register {{ $labels.service }} with the id {{ $labels.id }}"
          description: "Only one of them gets traffic; conclave-discovery show names both. Give each its own id, or each agent its own --host."

      - alert: ConclaveDiscoveryNotRegistered
        expr: conclave_discovery_agent_started == 0 or count by (job, instance) (conclave_discovery_agent_registered == 0 unless conclave_discovery_agent_id_clash == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The agent on {{ $labels.instance }} cannot register its services"
          description: "The cluster is unreachable or rejects the agent's requests. The agent's log has the cause."

      - alert: ConclaveDiscoveryInvalidFile
        expr: conclave_discovery_agent_invalid_files > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The agent on {{ $labels.instance }} has rejected a service file"
          description: "The service is missing, or keeps its previous definition until the agent restarts. The agent's log has the cause."

      - alert: ConclaveDiscoveryDnsStale
        expr: conclave_discovery_dns_stale == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The DNS server on {{ $labels.instance }} has lost the cluster"
          description: "It answers with the instances that it saw last. Check the cluster and the network."

      - alert: ConclaveDiscoveryDnsIncomplete
        expr: conclave_discovery_dns_unserved_instances > 0 or conclave_discovery_dns_unresolved_hosts > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The DNS server on {{ $labels.instance }} cannot serve some instances"
          description: "An address, name or tag does not fit DNS, or a host name does not resolve. The server's log names the instance."

      - alert: ConclaveDiscoveryRenderStale
        expr: conclave_discovery_render_stale == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "render on {{ $labels.instance }} cannot read from the cluster"
          description: "Its file keeps the instances that it saw last. Check the cluster, the network and the user's rights; the log has the cause."

      - alert: ConclaveDiscoveryRenderFailing
        expr: conclave_discovery_render_failing == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "render on {{ $labels.instance }} cannot update or reload its file"
          description: "The template, --check, the write or --reload fails, so changes do not take effect. The log has the cause."
