/**
 * Prints what commands show: tables, status pages, the frames of {@code weir top} and the manual pages. Reads a node
 * through {@code client}, and knows no command.
 */
package io.weir.cli.render;
