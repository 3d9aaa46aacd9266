#!/usr/bin/env python3
"""Compares all interfaces with the model, and their replies with recorded ones.

  run.py [History] [GatewayReplies] [CommandReplies] [Defaults] [Sessions] [ClusterSessions]

CASBOOK_BUILD names the build directory. CASBOOK_DRIVERS names the directory of the compiled drivers, if they were
built elsewhere. CASBOOK_RECORD=1 records the replies of the requests that have none.
"""
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path += [str(Path(__file__).resolve().parents[2] / folder)
             for folder in ("scripts", "tests/support/python", "tests/matrix", "engine/bindings/python")]
from scene import main

from defaults import Defaults
from history import History
from replies import CommandReplies, GatewayReplies
from sessions import ClusterSessions, Sessions

__all__ = ["ClusterSessions", "CommandReplies", "Defaults", "GatewayReplies", "History", "Sessions"]

main()
