# Written by `make prove` when a proof passes. Do not edit.
install-everyday:
  commit: 593204ff
  date: 2026-12-31T19:36:33Z
  seconds: 2664
  inputs: 1cffaba4c0d34f74
