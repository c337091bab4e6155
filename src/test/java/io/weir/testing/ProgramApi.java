package io.weir.testing;

import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.RecordComponent;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lists the Java API: the public members of {@code LoadBalancer} and, recursively, of all types in their signatures.
 * {@link #main} prints one member per line; that output is stored as the API list of a release.
 */
public final class ProgramApi {

    private static final List<String> ROOTS = List.of(
            "io.weir.LoadBalancer",
            "io.weir.api.InterruptedWaitException",
            "io.weir.config.ConfigFile",
            "io.weir.config.ConfigException",
            "io.weir.engine.DataplaneException",
            "io.weir.engine.RefusedException",
            "io.weir.model.Alignment",
            "io.weir.model.AnnotatedList",
            "io.weir.model.BgpStatus",
            "io.weir.model.BoundTargets",
            "io.weir.model.Change",
            "io.weir.model.Contradiction",
            "io.weir.model.DisjointPorts",
            "io.weir.model.Feed",
            "io.weir.model.Heap",
            "io.weir.model.HeapNeed",
            "io.weir.model.HeapShare",
            "io.weir.model.KeyFile",
            "io.weir.model.LogPause",
            "io.weir.model.MappedList",
            "io.weir.model.NodeLocation",
            "io.weir.model.Outage",
            "io.weir.model.PemFile",
            "io.weir.model.Plural",
            "io.weir.model.PoolRules",
            "io.weir.model.Problems",
            "io.weir.model.Rules",
            "io.weir.model.SavedText",
            "io.weir.model.SourceUse",
            "io.weir.model.Spelling",
            "io.weir.model.TargetName",
            "io.weir.model.UnusableFileException",
            "io.weir.model.WebOrigin");

    private static final Pattern TYPE = Pattern.compile("io\\.weir\\.[\\w.$]+");

    private ProgramApi() {}

    static void main() {
        lines().forEach(IO::println);
    }

    /** Returns all members of the API in sorted order. */
    public static SortedSet<String> lines() {
        SortedSet<String> lines = new TreeSet<>();
        Deque<String> pending = new ArrayDeque<>(ROOTS);
        Set<String> seen = new TreeSet<>(ROOTS);
        while (!pending.isEmpty()) {
            for (String line : members(type(pending.pop()))) {
                lines.add(line);
                TYPE.matcher(line)
                        .results()
                        .map(match -> match.group())
                        .filter(ProgramApi::isType)
                        .filter(seen::add)
                        .forEach(pending::push);
            }
        }
        return lines;
    }

    private static List<String> members(Class<?> type) {
        Stream<String> supertypes = Stream.concat(
                        Stream.ofNullable(type.getGenericSuperclass()), Arrays.stream(type.getGenericInterfaces()))
                .map(parent -> name(type) + " is a " + parent.getTypeName());
        Stream<String> fields = Arrays.stream(type.getDeclaredFields())
                .filter(field -> Modifier.isPublic(field.getModifiers()))
                .map(Field::toGenericString);
        Stream<Executable> executables =
                Stream.concat(Arrays.stream(type.getDeclaredConstructors()), Arrays.stream(type.getDeclaredMethods()));
        Stream<String> relatedTypes = Stream.concat(
                        Stream.ofNullable(type.getPermittedSubclasses()).flatMap(Arrays::stream),
                        Arrays.stream(type.getDeclaredClasses()))
                .filter(related -> Modifier.isPublic(related.getModifiers()))
                .map(related -> name(type) + " has " + name(related));
        // A record's components are part of the API. A record pattern must list all components, so a new component
        // breaks source compatibility.
        Stream<String> components = Stream.ofNullable(type.getRecordComponents())
                .map(recordComponents -> Arrays.stream(recordComponents)
                        .map(RecordComponent::getName)
                        .collect(Collectors.joining(", ", "record " + name(type) + "(", ")")));
        return Stream.of(
                        components,
                        supertypes,
                        relatedTypes,
                        fields,
                        executables
                                .filter(member -> Modifier.isPublic(member.getModifiers()) && !member.isSynthetic())
                                .map(ProgramApi::signature))
                .flatMap(lines -> lines)
                .toList();
    }

    /** Returns the signature of a method or constructor. Only the modifiers that affect callers are included. */
    private static String signature(Executable member) {
        String parameters = Arrays.stream(member.getGenericParameterTypes())
                .map(parameter -> parameter.getTypeName())
                .collect(Collectors.joining(", ", "(", ")"));
        String owner = name(member.getDeclaringClass());
        return switch (member) {
            case Constructor<?> _ -> "new " + owner + parameters;
            case Method method ->
                (Modifier.isStatic(method.getModifiers()) ? "static " : "")
                        + method.getGenericReturnType().getTypeName() + " " + owner + "." + method.getName()
                        + parameters;
        };
    }

    private static String name(Class<?> type) {
        return type.getName();
    }

    private static boolean isType(String name) {
        try {
            type(name);
            return true;
        } catch (IllegalStateException e) {
            return false;
        }
    }

    private static Class<?> type(String name) {
        try {
            return Class.forName(name, false, ProgramApi.class.getClassLoader());
        } catch (ClassNotFoundException e) {
            throw new IllegalStateException("no class " + name, e);
        }
    }
}
