#!/bin/sh
# Playwright starts each browser in a session of its own, and Linux may share the processor equally between sessions (autogroups). Three
# browsers would then leave a quarter of it to all tests and their nodes together. So a browser gets the weight of about one process of those.
{ echo 8 > /proc/self/autogroup; } 2> /dev/null
exec chromium "$@"
