// SPDX-License-Identifier: Apache-2.0
package io.weir;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.classfile.constantpool.Utf8Entry;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A parsed class file, for the architecture tests. A library such as ArchUnit would make them ten times slower.
 *
 * @param name the binary name, such as {@code io.weir.model.Flow$Peer}
 * @param dependencies the binary names of all Weir classes that appear in this class's code, signatures or annotations
 */
public record CompiledClass(String name, Set<String> dependencies, ClassModel model) {

    private static final Pattern WEIR_CLASS = Pattern.compile("io/weir/([a-z0-9]+/)*[A-Z][\\w$]*");

    /** Reads all classes of the program, without the tests. */
    public static List<CompiledClass> productClasses() {
        try (Stream<Path> files = Files.walk(directoryOf(LoadBalancer.class))) {
            return files.filter(file -> file.toString().endsWith(".class"))
                    .map(CompiledClass::read)
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static CompiledClass of(Class<?> type) {
        return read(directoryOf(type).resolve(type.getName().replace('.', '/') + ".class"));
    }

    private static Path directoryOf(Class<?> type) {
        Path source = Path.of(URI.create(
                type.getProtectionDomain().getCodeSource().getLocation().toString()));
        return source.endsWith("weir.jar") ? source.resolveSibling("classes") : source;
    }

    private static CompiledClass read(Path file) {
        try {
            ClassModel model = ClassFile.of().parse(file);
            Set<String> dependencies = new HashSet<>();
            for (PoolEntry entry : model.constantPool()) {
                if (entry instanceof Utf8Entry text && text.stringValue().contains("io/weir/")) {
                    WEIR_CLASS
                            .matcher(text)
                            .results()
                            .forEach(match -> dependencies.add(match.group().replace('/', '.')));
                }
            }
            return new CompiledClass(
                    model.thisClass().asInternalName().replace('/', '.'), Set.copyOf(dependencies), model);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Whether this class file refers to {@code type}, which may also be a library or JDK class. */
    public boolean references(Class<?> type) {
        String internalName = type.getName().replace('.', '/');
        for (PoolEntry entry : model.constantPool()) {
            if (entry instanceof Utf8Entry text && text.stringValue().contains(internalName)) {
                return true;
            }
        }
        return false;
    }

    /** The name without the package. The name of a nested class includes its enclosing classes. */
    public String shortName() {
        return name.substring(name.lastIndexOf('.') + 1);
    }
}
