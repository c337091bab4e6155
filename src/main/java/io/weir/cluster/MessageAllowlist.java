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

/**
 * The classes that cluster messages may contain, including those of the scalecube membership library. A message
 * identifies a class by its index in this list, so an attacker cannot load an arbitrary class by name.
 */
final class MessageAllowlist {

    /** The qualifier (scalecube's message type name) of gossip that Weir itself sends. */
    static final String GOSSIP = "weir/gossip";

    private static final String PACKAGE = "io.scalecube.cluster.";
    private static final Class<?> GOSSIP_CLASS = scalecubeClass("gossip.Gossip");
    private static final Class<?> PING_DATA = scalecubeClass("fdetector.PingData");
    private static final Class<?> RECORD = scalecubeClass("membership.MembershipRecord");

    /** Do not reorder these classes, because messages refer to them by position. */
    private static final List<Class<?>> EXTERNALIZABLE = List.of(
            Message.class,
            Member.class,
            PING_DATA,
            scalecubeClass("membership.SyncData"),
            RECORD,
            GOSSIP_CLASS,
            scalecubeClass("gossip.GossipRequest"),
            scalecubeClass("metadata.GetMetadataRequest"),
            scalecubeClass("metadata.GetMetadataResponse"));

    private static final List<Class<?>> ENUMS =
            List.of(MemberStatus.class, scalecubeClass("fdetector.PingData$AckType"));

    private static final Map<String, Class<?>> CONTENT_BY_QUALIFIER = Map.ofEntries(
            Map.entry(FailureDetectorImpl.PING, PING_DATA),
            Map.entry(FailureDetectorImpl.PING_REQ, PING_DATA),
            Map.entry(FailureDetectorImpl.PING_ACK, PING_DATA),
            Map.entry(MembershipProtocolImpl.SYNC, scalecubeClass("membership.SyncData")),
            Map.entry(MembershipProtocolImpl.SYNC_ACK, scalecubeClass("membership.SyncData")),
            Map.entry(MembershipProtocolImpl.MEMBERSHIP_GOSSIP, RECORD),
            Map.entry(GossipProtocolImpl.GOSSIP_REQ, scalecubeClass("gossip.GossipRequest")),
            Map.entry(MetadataStoreImpl.GET_METADATA_REQ, scalecubeClass("metadata.GetMetadataRequest")),
            Map.entry(MetadataStoreImpl.GET_METADATA_RESP, scalecubeClass("metadata.GetMetadataResponse")),
            Map.entry(GOSSIP, byte[].class));

    private static final Set<String> IN_GOSSIP = Set.of(MembershipProtocolImpl.MEMBERSHIP_GOSSIP, GOSSIP);
    private static final Method MEMBER = getter("member");
    private static final Method STATUS = getter("status");
    private static final Method INCARNATION = getter("incarnation");

    private static final List<Constructor<?>> CONSTRUCTORS = EXTERNALIZABLE.stream()
            .<Constructor<?>>map(MessageAllowlist::constructor)
            .toList();

    /** A member's status, as found in a message. A higher incarnation number means a newer status. */
    record StatusReport(Member member, MemberStatus status, int incarnation) {}

    private MessageAllowlist() {}

    private static Class<?> scalecubeClass(String name) {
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

    static Optional<StatusReport> statusReport(Object value) {
        if (value.getClass() != RECORD) {
            return Optional.empty();
        }
        return Optional.of(reflect(
                RECORD,
                () -> new StatusReport((Member) MEMBER.invoke(value), (MemberStatus) STATUS.invoke(value), (int)
                        INCARNATION.invoke(value))));
    }

    static int classId(Object value) {
        int classId = (value instanceof Enum ? ENUMS : EXTERNALIZABLE).indexOf(value.getClass());
        if (classId < 0) {
            throw new IllegalArgumentException(value.getClass() + " is not on the allowlist");
        }
        return classId;
    }

    static Externalizable create(int classId) {
        if (classId < 0 || classId >= CONSTRUCTORS.size()) {
            throw new IllegalArgumentException("no class has the number " + classId);
        }
        return reflect(EXTERNALIZABLE.get(classId), () ->
                (Externalizable) CONSTRUCTORS.get(classId).newInstance());
    }

    static Object constant(int classId, int ordinal) {
        if (classId < 0 || classId >= ENUMS.size()) {
            throw new IllegalArgumentException("no enum has the number " + classId);
        }
        Object[] constants = ENUMS.get(classId).getEnumConstants();
        if (constants == null || ordinal < 0 || ordinal >= constants.length) {
            throw new IllegalArgumentException(ENUMS.get(classId) + " has no constant " + ordinal);
        }
        return constants[ordinal];
    }

    static boolean mayBeNull(Class<?> type, int fieldIndex) {
        return type == Message.class || type == PING_DATA && fieldIndex >= 2;
    }

    /**
     * Whether all ints in this message type are collection sizes. The decoder then rejects any int larger than the
     * message, so that a forged size cannot exhaust the heap.
     */
    static boolean intsAreCounts(Class<?> type) {
        return type != RECORD;
    }

    /** Rejects a message that would crash a thread of scalecube, the cluster membership library. */
    static void requireValid(Message message, Class<?> enclosing) {
        String name = String.valueOf(message.qualifier());
        Class<?> content = CONTENT_BY_QUALIFIER.get(name);
        Object data = message.data();
        boolean isGossiped = enclosing == GOSSIP_CLASS;
        if (content == null || data == null || data.getClass() != content || isGossiped != IN_GOSSIP.contains(name)) {
            throw new IllegalArgumentException("a message " + name + " has the wrong content or is in the wrong place");
        }
    }
}
