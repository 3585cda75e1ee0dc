# Written by `make prove` when a proof passes. Do not edit.
install-everyday:
  commit: 593204ff
  date: 2026-12-31T19:36:33Z
  seconds: 2664
  inputs: 1cffaba4c0d34f74
install-ocfs2:
  commit: 593204ff
  date: 2026-12-31T19:55:05Z
  seconds: 1112
  inputs: b28822d4327465dc
