/** Implements the commands that work on this host without the admin API, such as check, run and detach. */
package io.weir.cli.local;
