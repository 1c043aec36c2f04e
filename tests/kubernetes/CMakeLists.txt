# The chart in a stand-in cluster: installation, upgrades, scaling and a lost volume. ./dev test-kubernetes runs the rest of this folder.
conclave_script_test(kubernetes chart_test.py RELEASE ALONE TIMEOUT 900
  SKIP_IF CONCLAVE_SANITIZE "the image has no room for a sanitizer's libraries" ARGS "${bin}" Everyday)
conclave_script_test(kubernetes_templates templates_test.py RELEASE TIMEOUT 900 PYTHON_PACKAGE ARGS "${bin}")

# A real kube-apiserver that stores its objects in conclave.
conclave_script_test(kubernetes_api_server api_server_test.py RELEASE TIMEOUT 900 ARGS "${bin}")

# The decisions of the hooks and the updater, in a simulated release.
conclave_test(rollout rollout UNIT LAYERS rollout)
