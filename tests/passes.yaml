# Written by `make prove` when a proof passes. Do not edit.
{}
