package io.weir.linux;

import java.util.Map;

/** A kernel error from errno.h. The number is positive. The advice is for failed bpf(2) calls and may be empty. */
public record Errno(int number, String name, Category category, String advice) {

    public enum Category {
        NOT_FOUND,
        EXISTS,
        NOT_PERMITTED,
        BUSY,
        FULL,
        INVALID,
        UNSUPPORTED,
        NO_MEMORY,
        OTHER
    }

    public static final int EPERM = 1;
    public static final int ENOENT = 2;
    public static final int ESRCH = 3;
    public static final int EAGAIN = 11;
    public static final int ENOMEM = 12;
    public static final int EBUSY = 16;
    public static final int EEXIST = 17;
    public static final int ENODEV = 19;
    public static final int EINVAL = 22;
    public static final int ENOSPC = 28;
    public static final int ENOLINK = 67;
    public static final int EPROTONOSUPPORT = 93;
    public static final int ENOSYS = 38;
    public static final int EOPNOTSUPP = 95;
    public static final int ENOBUFS = 105;

    private static final String REJECTED = "the kernel does not support the request, or rejects its arguments";

    private static final Map<Integer, Errno> KNOWN = Map.ofEntries(
            known(EPERM, "EPERM", Category.NOT_PERMITTED, ""), // PermissionAdvice supplies the advice
            known(ENOENT, "ENOENT", Category.NOT_FOUND, ""),
            known(4, "EINTR", Category.OTHER, ""),
            known(7, "E2BIG", Category.FULL, "the map is full, or the program too large for the verifier"),
            known(9, "EBADF", Category.INVALID, ""),
            known(EAGAIN, "EAGAIN", Category.BUSY, ""),
            known(ENOMEM, "ENOMEM", Category.NO_MEMORY, "the kernel is out of memory"),
            known(13, "EACCES", Category.NOT_PERMITTED, "the verifier or the permissions of a file refused it"),
            known(14, "EFAULT", Category.INVALID, ""),
            known(EBUSY, "EBUSY", Category.BUSY, "the resource is in use"),
            known(EEXIST, "EEXIST", Category.EXISTS, ""),
            known(ENODEV, "ENODEV", Category.NOT_FOUND, "no such interface"),
            known(20, "ENOTDIR", Category.INVALID, ""),
            known(EINVAL, "EINVAL", Category.INVALID, REJECTED),
            known(24, "EMFILE", Category.FULL, "raise the limit of open files"),
            known(ENOSPC, "ENOSPC", Category.FULL, ""),
            known(30, "EROFS", Category.NOT_PERMITTED, "the file system is read-only"),
            known(34, "ERANGE", Category.INVALID, ""),
            known(ENOSYS, "ENOSYS", Category.UNSUPPORTED, "the kernel does not have this system call"),
            known(ENOLINK, "ENOLINK", Category.NOT_FOUND, "the link no longer has a program"),
            known(EOPNOTSUPP, "EOPNOTSUPP", Category.UNSUPPORTED, "not supported by the driver or the kernel"),
            known(ENOBUFS, "ENOBUFS", Category.FULL, ""),
            known(524, "ENOTSUPP", Category.UNSUPPORTED, "not supported by the driver or the kernel"));

    public static Errno of(int number) {
        int positive = Math.abs(number);
        return KNOWN.getOrDefault(positive, new Errno(positive, "errno " + positive, Category.OTHER, ""));
    }

    private static Map.Entry<Integer, Errno> known(int number, String name, Category category, String advice) {
        return Map.entry(number, new Errno(number, name, category, advice));
    }
}
