/**
 * Prints the output of commands: tables, status pages, the frames of {@code weir top} and the manual pages. Reads a
 * node through {@code client}, and does not depend on any command.
 */
package io.weir.cli.render;
