/**
 * Prints command output: tables, status pages, {@code weir top} screens and manual pages. This package gets its data
 * through the {@code client} package, and does not depend on any command.
 */
package io.weir.cli.render;
