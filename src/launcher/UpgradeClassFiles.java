// SPDX-License-Identifier: Apache-2.0
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeTransform;

/**
 * Converts a jar's classes from the Java 5 to the Java 8 class file format. Arguments: the old jar and the new jar.
 *
 * <p>The JVM's archive of linked classes cannot hold Java 5 classes or their subclasses. Without the conversion, the
 * JVM would parse and verify them at each start.
 */
void main(String[] arguments) throws IOException {
    Path jar = Path.of(arguments[0]);
    try (ZipFile source = new ZipFile(jar.toFile());
            URLClassLoader loader = new URLClassLoader(new URL[] {jar.toUri().toURL()});
            ZipOutputStream copy = new ZipOutputStream(Files.newOutputStream(Path.of(arguments[1])))) {
        ClassFile format = ClassFile.of(
                ClassFile.StackMapsOption.GENERATE_STACK_MAPS,
                ClassFile.ClassHierarchyResolverOption.of(ClassHierarchyResolver.ofResourceParsing(loader).cached()));
        ClassTransform upgrade = ClassTransform.transformingMethodBodies(CodeTransform.ACCEPT_ALL)
                .andThen(ClassTransform.endHandler(builder -> builder.withVersion(ClassFile.JAVA_8_VERSION, 0)));
        for (ZipEntry entry : Collections.list(source.entries())) {
            if (entry.getName().endsWith(".class") && !entry.getName().startsWith("META-INF/")) {
                byte[] old = source.getInputStream(entry).readAllBytes();
                copy.putNextEntry(new ZipEntry(entry.getName()));
                copy.write(format.transformClass(format.parse(old), upgrade));
            }
        }
    }
}
