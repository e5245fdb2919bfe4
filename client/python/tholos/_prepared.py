"""A prepared statement."""

import re

from ._values import Columns
from .v1 import tholos_pb2 as api

FIRST_WORD = re.compile(r"(?:\s|--[^\n]*|//[^\n]*|/\*.*?\*/)*+(\w*)", re.DOTALL)
READS, WRITES = {"SELECT", "DESCRIBE", "DESC", "LIST", "USE"}, {"INSERT", "UPDATE", "DELETE", "BEGIN"}


def first_word(text: str) -> str:
    found = FIRST_WORD.match(text)
    return found[1].upper() if found else ""


class Prepared:
    def __init__(self, text: str, response: api.PrepareResponse) -> None:
        self.first_word = first_word(text)
        self.id, self.parameters_id, self.applies_once = response.id, response.parameters_id, response.applies_once
        self.response = response
        self.markers = Columns(response.parameters)
        self.columns = Columns(response.result_columns, response.result_id)
        self.key = list(response.partition_key_indexes)
        self.keyspace = response.parameters[self.key[0]].keyspace if self.key else ""
