// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Prefixes;
import io.weir.model.SavedText;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.PatternSyntaxException;
import java.util.stream.Stream;

/** Reads the files of one import. Their total size is limited, so that repeated includes cannot hang the import. */
final class InputFiles {

    static final int MAX_DEPTH = 32;

    private static final int MAX_BYTES = 32 << 20;
    private static final int MAX_FILES = 20_000;
    /** Limits memory use. Each directive takes about 1 KB. */
    private static final int MAX_DIRECTIVES = 250_000;
    /** The maximum number of input lines. It leaves room for two prefix lists of the maximum size. */
    private static final int MAX_LINES = 2 * Prefixes.MAX + MAX_DIRECTIVES;

    private static final int MAX_WORDS = 3_000_000;
    /** Characters that are treated as spaces, such as Unicode blanks from web pages and stray byte-order marks. */
    private static final String EXTRA_SPACES = "\u00a0\u2002\u2003\u2009\u200b\u202f\u3000\ufeff\u001a\f\u000b";

    private int bytesLeft = MAX_BYTES;
    private int filesLeft = MAX_FILES;
    private int directivesLeft = MAX_DIRECTIVES;
    private int linesLeft = MAX_LINES;
    private int wordsLeft = MAX_WORDS;

    /** Reads a file's lines. Invalid UTF-8 is replaced instead of refused, because comments may use any encoding. */
    List<String> lines(Path file) throws IOException {
        byte[] bytes;
        try (InputStream stream = Files.newInputStream(file)) {
            bytes = stream.readNBytes(bytesLeft + 1);
        }
        bytesLeft -= bytes.length;
        if (bytesLeft < 0 || --filesLeft < 0) {
            throw new InvalidInput(
                    new Line(file, 1), "with its included files, the input has more than 32 MiB or 20,000 files");
        }
        String text = SavedText.decodeLeniently(bytes);
        for (char blank : EXTRA_SPACES.toCharArray()) {
            text = text.replace(blank, ' ');
        }
        countLinesAndWords(file, text);
        return text.lines().toList();
    }

    /** Enforces the line and word limits. Call this before splitting the text, which takes much more memory. */
    private void countLinesAndWords(Path file, String text) {
        char previous = ' ';
        for (int i = 0; i < text.length(); i++) {
            char next = text.charAt(i);
            linesLeft -= next == '\r' || (next == '\n' && previous != '\r') ? 1 : 0;
            wordsLeft -= (next > ' ' && previous <= ' ') || next == '{' || next == '}' ? 1 : 0;
            previous = next;
        }
        if (linesLeft < 0 || wordsLeft < 0) {
            throw tooLarge(new Line(file, 1), linesLeft < 0 ? MAX_LINES : MAX_WORDS, linesLeft < 0 ? "lines" : "words");
        }
    }

    void countDirective(Line line) {
        if (--directivesLeft < 0) {
            throw tooLarge(line, MAX_DIRECTIVES, "directives");
        }
    }

    private static InvalidInput tooLarge(Line line, int limit, String unit) {
        String format = "with its included files, the input has more than %,d %s; split it, and import each part";
        return new InvalidInput(line, String.format(Locale.ROOT, format, limit, unit));
    }

    /** Reads a file that the imported configuration refers to. Throws {@link Unsupported} if the file is unreadable. */
    List<String> readReferenced(Path file) {
        try {
            if (Files.exists(file) && !Files.isRegularFile(file)) {
                throw new Unsupported(file + " is not a regular file; name one that is");
            }
            return lines(file);
        } catch (IOException unreadable) {
            throw new Unsupported(file + " " + reason(unreadable)
                    + ", so its content is missing; import on the host that has it, or copy it here");
        }
    }

    static String reason(IOException failure) {
        return switch (failure) {
            case NoSuchFileException _ -> "does not exist";
            case AccessDeniedException _ -> "may not be read by this user";
            default -> "cannot be read (" + failure.getMessage() + ")";
        };
    }

    static Path resolveSibling(Path file, String name, Directive origin) {
        try {
            return file.resolveSibling(name);
        } catch (InvalidPathException invalid) {
            throw origin.invalid("'" + name + "' is not a valid file name");
        }
    }

    /** Expands the wildcards in an include directive. A plain path is returned even if the file does not exist. */
    static List<Path> glob(Path file, Directive origin) {
        Path pattern = resolveSibling(file, origin.word(1), origin);
        List<Path> found = List.of(pattern.isAbsolute() ? Objects.requireNonNull(pattern.getRoot()) : Path.of(""));
        for (Path part : pattern) {
            String name = part.toString();
            boolean isGlob = name.matches(".*[*?\\[{].*");
            found = found.stream()
                    .flatMap(parent -> isGlob ? entries(parent, name, origin) : Stream.of(parent.resolve(name)))
                    .limit(MAX_FILES)
                    .toList();
        }
        return found;
    }

    private static Stream<Path> entries(Path directory, String glob, Directive origin) {
        List<Path> entries = new ArrayList<>();
        try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory, glob)) {
            stream.forEach(entries::add);
        } catch (NoSuchFileException | NotDirectoryException absent) {
            return Stream.empty();
        } catch (IOException unreadable) {
            throw new Unsupported(directory + " " + reason(unreadable) + "; import as root");
        } catch (PatternSyntaxException invalid) {
            throw origin.invalid("'" + glob + "' is not a valid file name pattern");
        }
        return entries.stream()
                .filter(entry -> glob.startsWith(".")
                        || !String.valueOf(entry.getFileName()).startsWith("."))
                .sorted();
    }
}
