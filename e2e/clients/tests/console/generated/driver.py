# SPDX-License-Identifier: Apache-2.0
"""Makes calls with the package `client` of openapi-python-client. main.mjs has the protocol."""

import datetime
import enum
import importlib
import inspect
import json
import os
import pkgutil
import re
import sys
import typing
from typing import Any


def identifier(name: str) -> str:
    """Returns what is left of a name in every language."""
    return re.sub("[^a-z0-9]", "", name.lower())


def typed(value: Any, annotation: Any) -> Any:
    """Returns a JSON value as the type that a parameter wants."""
    for choice in typing.get_args(annotation) or [annotation]:
        if hasattr(choice, "from_dict"):
            return choice.from_dict(value)
        if choice is datetime.datetime:
            return datetime.datetime.fromisoformat(value)
        if isinstance(choice, enum.EnumMeta):
            return choice(value)
    return value


def make(client: Any, call: dict[str, Any]) -> dict[str, Any]:
    """Makes one call, and returns its status and decoded answer."""
    package = importlib.import_module("client.api.default")
    modules = {identifier(one.name): one.name for one in pkgutil.iter_modules(package.__path__)}
    module = modules[identifier(call["operation"])]
    function = importlib.import_module(f"{package.__name__}.{module}").sync_detailed
    wanted = {identifier(one.name): one for one in inspect.signature(function).parameters.values()}
    arguments = {}
    for name, value in {**call["parameters"], "body": call["body"]}.items():
        if value is not None:
            parameter = wanted[identifier(name)]
            arguments[parameter.name] = typed(value, parameter.annotation)
    response = function(client=client, **arguments)
    parsed = response.parsed
    return {
        "status": response.status_code,
        "value": parsed.to_dict() if hasattr(parsed, "to_dict") else parsed,
    }


def main() -> None:
    """Answers each line of the input."""
    client = importlib.import_module("client").AuthenticatedClient(
        base_url=os.environ["CONSOLE_URL"],
        token=os.environ["CONSOLE_TOKEN"],
        raise_on_unexpected_status=True,
        httpx_args={"trust_env": False},
    )
    for line in sys.stdin:
        print(json.dumps(make(client, json.loads(line))), flush=True)


if __name__ == "__main__":
    main()
