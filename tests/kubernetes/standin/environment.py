"""The variables of a container, and the values that they and volumes take from other objects."""
import base64
import math
import re

from .api import Caches, Object
from .claims import quantity


class CannotStart(Exception):
    """A container lacks something, or needs what the stand-in does not have. The pod shows the message, and the start is retried."""


def content(caches: Caches, kind: str, namespace: str, reference: Object) -> dict[str, bytes]:
    """The keys of the "secret" or "configMap" that `reference` names."""
    name = reference.get("name") or reference["secretName"]
    found = (caches.secrets if kind == "secret" else caches.config_maps).find(name, namespace)
    if found is None and not reference.get("optional"):
        raise CannotStart(f'{kind} "{name}" not found')
    found = found or {}
    texts, encoded = ({}, found.get("data", {})) if kind == "secret" else (found.get("data", {}), found.get("binaryData", {}))
    return {**{key: text.encode() for key, text in texts.items()}, **{key: base64.b64decode(text) for key, text in encoded.items()}}


def downward_value(pod: Object, container: Object, source: Object) -> str:
    """The value of a fieldRef or a resourceFieldRef."""
    if reference := source.get("resourceFieldRef"):
        kind, resource = reference["resource"].split(".")
        if resource not in container.get("resources", {}).get(kind, {}):
            raise CannotStart(f"the stand-in has no default for {reference['resource']}")
        return str(math.ceil(quantity(container["resources"][kind][resource]) / (quantity(reference.get("divisor", "1")) or 1)))
    path = source["fieldRef"]["fieldPath"]
    if subscript := re.fullmatch(r"metadata\.(\w+)\['(.+)'\]", path):
        return pod["metadata"].get(subscript[1], {}).get(subscript[2], "")
    part, field = path.split(".")
    if not isinstance(value := pod[part].get(field), str):
        raise CannotStart(f"the stand-in does not have the field {path}")
    return value


def expand(text: str, variables: dict[str, str]) -> str:
    """Replaces $(NAME) if NAME is defined, and $$ by $."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: "$" if found[0] == "$$" else variables.get(found[1], found[0]), text)


def _service_variables(caches: Caches, pod: Object) -> dict[str, str]:
    variables: dict[str, str] = {}
    for service in caches.services.all():
        namespace, name, address = service["metadata"]["namespace"], service["metadata"]["name"], service["spec"].get("clusterIP", "None")
        linked = namespace == pod["metadata"]["namespace"] and pod["spec"].get("enableServiceLinks", True)
        if address != "None" and (linked or (namespace, name) == ("default", "kubernetes")):
            prefix, port = name.upper().replace("-", "_"), service["spec"]["ports"][0]["port"]
            variables |= {f"{prefix}_SERVICE_HOST": address, f"{prefix}_SERVICE_PORT": str(port), f"{prefix}_PORT": f"tcp://{address}:{port}"}
    return variables


def variables_of(caches: Caches, pod: Object, container: Object) -> dict[str, str]:
    namespace, variables = pod["metadata"]["namespace"], _service_variables(caches, pod)
    for source in container.get("envFrom", []):
        kind = "secret" if "secretRef" in source else "configMap"
        variables |= {source.get("prefix", "") + key: value.decode() for key, value in content(caches, kind, namespace, source[f"{kind}Ref"]).items()}
    for variable in container.get("env", []):
        name, source = variable["name"], variable.get("valueFrom")
        if source is None:
            variables[name] = expand(variable.get("value", ""), variables)
        elif reference := source.get("secretKeyRef") or source.get("configMapKeyRef"):
            values = content(caches, "secret" if "secretKeyRef" in source else "configMap", namespace, reference)
            if reference["key"] in values:
                variables[name] = values[reference["key"]].decode()
            elif not reference.get("optional"):
                raise CannotStart(f"{reference['name']} has no key {reference['key']}")
        else:
            variables[name] = downward_value(pod, container, source)
    return variables
