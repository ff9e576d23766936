"""The methods that erase data from the disks of all nodes. They need the operator's key."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any
from urllib.parse import quote

from ._arrays import to_document_id
from ._connection import Connection
from ._documents import ShardKey, _key


class DocumentErasure(ABC):
    """This method is that of a collection."""

    @abstractmethod
    def _call(self, method: str, rest: str, body: object | None = None) -> Any: ...

    def erase(
        self, *documents: str, tenant: str | None = None, shard_key: ShardKey | None = None
    ) -> dict[str, Any]:
        """Removes up to 1,000 documents, also from the disks, and gives how many were ``deleted``
        with a ``receipt``."""
        ids = list(dict.fromkeys(map(to_document_id, documents)))
        whose = "" if tenant is None else f"?tenant={quote(tenant, safe='')}"
        body = {"documents": ids, **_key(shard_key)}
        return dict(self._call("POST", f"/documents/erase{whose}", body))


class TenantErasure:
    """This method is that of a database."""

    _connection: Connection

    def erase_tenant(self, tenant: str) -> dict[str, Any]:
        """Deletes a tenant with its keys and data, also from the disks, and gives the number of its
        ``points`` with a ``receipt``."""
        path = f"/v1/tenants/{quote(tenant, safe='')}/erase"
        return dict(self._connection.call("POST", path, {"from_disks": True}))
