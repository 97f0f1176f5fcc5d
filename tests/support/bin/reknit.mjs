#!/usr/bin/env node
// The built `reknit` command. Unlike the launcher of a checkout, it does not compare the build with the sources at each call.
import '../../../packages/cli/dist/main.js';
