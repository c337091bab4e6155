/**
 * The commands and their options, one class for each command. {@link io.weir.cli.commands.Cli} parses a command line
 * and runs its command. This package may use all other packages of {@code cli} except {@code local}.
 */
package io.weir.cli.commands;
