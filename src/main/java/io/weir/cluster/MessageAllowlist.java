package io.weir.cluster;

import io.scalecube.cluster.Member;
import io.scalecube.cluster.fdetector.FailureDetectorImpl;
import io.scalecube.cluster.gossip.GossipProtocolImpl;
import io.scalecube.cluster.membership.MemberStatus;
import io.scalecube.cluster.membership.MembershipProtocolImpl;
import io.scalecube.cluster.metadata.MetadataStoreImpl;
import io.scalecube.cluster.transport.api.Message;
import java.io.Externalizable;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The list of classes that messages between nodes may contain. A message identifies each class by its position in the
 * list, even inside objects of the scalecube membership library. So no message can make a node load a class by name.
 */
final class MessageAllowlist {

    /** The qualifier (scalecube's message type name) of gossip that Weir itself sends. */
    static final String GOSSIP = "weir/gossip";

    private static final String PACKAGE = "io.scalecube.cluster.";

    /** The allowed {@link Externalizable} classes. Do not reorder them, because messages refer to them by position. */
    private static final List<Class<?>> OWN_FORM = List.of(
            Message.class,
            Member.class,
            hidden("fdetector.PingData"),
            hidden("membership.SyncData"),
            hidden("membership.MembershipRecord"),
            hidden("gossip.Gossip"),
            hidden("gossip.GossipRequest"),
            hidden("metadata.GetMetadataRequest"),
            hidden("metadata.GetMetadataResponse"));

    private static final List<Class<?>> ENUMS = List.of(MemberStatus.class, hidden("fdetector.PingData$AckType"));

    /** The class that a message's content must have, by the message's type name (qualifier). */
    private static final Map<String, Class<?>> CONTENT = Map.of(
            FailureDetectorImpl.PING,
            hidden("fdetector.PingData"),
            FailureDetectorImpl.PING_REQ,
            hidden("fdetector.PingData"),
            FailureDetectorImpl.PING_ACK,
            hidden("fdetector.PingData"),
            MembershipProtocolImpl.SYNC,
            hidden("membership.SyncData"),
            MembershipProtocolImpl.SYNC_ACK,
            hidden("membership.SyncData"),
            MembershipProtocolImpl.MEMBERSHIP_GOSSIP,
            hidden("membership.MembershipRecord"),
            GossipProtocolImpl.GOSSIP_REQ,
            hidden("gossip.GossipRequest"),
            MetadataStoreImpl.GET_METADATA_REQ,
            hidden("metadata.GetMetadataRequest"),
            MetadataStoreImpl.GET_METADATA_RESP,
            hidden("metadata.GetMetadataResponse"),
            GOSSIP,
            byte[].class);

    private static final Set<String> IN_GOSSIP = Set.of(MembershipProtocolImpl.MEMBERSHIP_GOSSIP, GOSSIP);
    private static final Class<?> GOSSIPED = hidden("gossip.Gossip");
    private static final Class<?> PING_DATA = hidden("fdetector.PingData");
    private static final Class<?> RECORD = hidden("membership.MembershipRecord");
    private static final Method MEMBER = getter("member");
    private static final Method STATUS = getter("status");
    private static final Method INCARNATION = getter("incarnation");

    private static final Map<Class<?>, Integer> NUMBERS =
            IntStream.range(0, OWN_FORM.size()).boxed().collect(Collectors.toMap(OWN_FORM::get, number -> number));
    private static final List<Constructor<?>> CONSTRUCTORS =
            OWN_FORM.stream().<Constructor<?>>map(MessageAllowlist::constructor).toList();

    /** A member's status, as found in a message. A higher incarnation number means a newer status. */
    record Sighting(Member member, MemberStatus status, int incarnation) {}

    private MessageAllowlist() {}

    private static Class<?> hidden(String name) {
        return reflect(name, () -> Class.forName(PACKAGE + name));
    }

    private interface Reflection<T> {
        T get() throws ReflectiveOperationException;
    }

    private static <T> T reflect(Object subject, Reflection<T> access) {
        try {
            return access.get();
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("incompatible version of scalecube: cannot access " + subject, e);
        }
    }

    private static Constructor<?> constructor(Class<?> type) {
        Constructor<?> constructor = reflect(type, () -> type.getDeclaredConstructor());
        constructor.setAccessible(true);
        return constructor;
    }

    private static Method getter(String name) {
        Method method = reflect(name, () -> RECORD.getDeclaredMethod(name));
        method.setAccessible(true);
        return method;
    }

    /** Extracts the member's status from a scalecube membership record. Returns empty for any other object. */
    static Optional<Sighting> sighting(Object value) {
        if (value.getClass() != RECORD) {
            return Optional.empty();
        }
        return Optional.of(reflect(
                RECORD,
                () -> new Sighting((Member) MEMBER.invoke(value), (MemberStatus) STATUS.invoke(value), (int)
                        INCARNATION.invoke(value))));
    }

    static Optional<Integer> number(Object value) {
        return Optional.ofNullable(NUMBERS.get(value.getClass()));
    }

    /** Creates an empty instance of the allowed class at index {@code number}. Deserialization then fills it. */
    static Externalizable create(int number) {
        if (number < 0 || number >= CONSTRUCTORS.size()) {
            throw new IllegalArgumentException("no class has the number " + number);
        }
        return reflect(OWN_FORM.get(number), () ->
                (Externalizable) CONSTRUCTORS.get(number).newInstance());
    }

    static Optional<Integer> constantNumber(Object value) {
        return Optional.of(ENUMS.indexOf(value.getClass())).filter(number -> number >= 0);
    }

    static Object constant(int number, int ordinal) {
        if (number < 0 || number >= ENUMS.size()) {
            throw new IllegalArgumentException("no enum has the number " + number);
        }
        Object[] constants = ENUMS.get(number).getEnumConstants();
        if (constants == null || ordinal < 0 || ordinal >= constants.length) {
            throw new IllegalArgumentException(ENUMS.get(number) + " has no constant " + ordinal);
        }
        return constants[ordinal];
    }

    /** Whether the object field at index {@code nth} in the serialized form of {@code type} may be null. */
    static boolean mayBeNull(Class<?> type, int nth) {
        return type == Message.class || type == PING_DATA && nth >= 2;
    }

    /**
     * Whether every int in a serialized {@code type} is the size of a collection. {@link AllowlistInput} rejects a size
     * that exceeds the number of bytes left in the message.
     */
    static boolean intsAreCounts(Class<?> type) {
        return type != RECORD;
    }

    /**
     * Rejects an invalid message, which would crash a thread of the membership library (scalecube). The message's type
     * is in {@code message.qualifier()}. There are two rules:
     *
     * <ul>
     *   <li>The content must have the Java class that belongs to the type.
     *   <li>A type in {@link #IN_GOSSIP} must arrive inside a gossip message. No other type may arrive that way.
     * </ul>
     */
    static void requireValid(Message message, Class<?> enclosing) {
        String name = String.valueOf(message.qualifier());
        Class<?> content = CONTENT.get(name);
        Object data = message.data();
        boolean isGossiped = enclosing == GOSSIPED;
        if (content == null || data == null || data.getClass() != content || isGossiped != IN_GOSSIP.contains(name)) {
            throw new IllegalArgumentException("a message " + name + " has the wrong content or is in the wrong place");
        }
    }
}
