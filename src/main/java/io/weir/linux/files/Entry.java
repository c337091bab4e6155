package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** The attributes of a directory entry, as from lstat(2). A symlink is not followed. */
record Entry(Path path, int mode, int user, int group, int hardLinks) {

    private static final int TYPE = 0170000;
    private static final int DIRECTORY = 0040000;
    private static final int LINK = 0120000;
    private static final int FILE = 0100000;

    private static final int STICKY = 01000;
    private static final int GROUP_WRITE = 0020;
    private static final int OTHERS_READ = 0004;
    private static final int OTHERS_WRITE = 0002;
    private static final int OTHERS_EXECUTE = 0001;

    static Optional<Entry> of(Path path) throws IOException {
        try {
            Map<String, Object> stat = Files.readAttributes(path, "unix:mode,uid,gid,nlink", LinkOption.NOFOLLOW_LINKS);
            return Optional.of(new Entry(
                    path, number(stat, "mode"), number(stat, "uid"), number(stat, "gid"), number(stat, "nlink")));
        } catch (NoSuchFileException missing) {
            return Optional.empty();
        }
    }

    private static int number(Map<String, Object> attributes, String name) {
        return (Integer) Objects.requireNonNull(attributes.get(name));
    }

    boolean isDirectory() {
        return (mode & TYPE) == DIRECTORY;
    }

    boolean isLink() {
        return (mode & TYPE) == LINK;
    }

    boolean isFile() {
        return (mode & TYPE) == FILE;
    }

    /** Whether users may remove only their own entries from this directory, as in /tmp. */
    boolean isSticky() {
        return (mode & STICKY) != 0;
    }

    boolean othersCanRead() {
        return (mode & OTHERS_READ) != 0;
    }

    boolean othersCanWrite() {
        return (mode & OTHERS_WRITE) != 0;
    }

    boolean othersCanEnter() {
        return (mode & OTHERS_EXECUTE) != 0;
    }

    boolean isWritableByUntrusted(Trust trust) {
        return othersCanWrite() || (mode & GROUP_WRITE) != 0 && !trust.hasGroup(group);
    }

    String owner() {
        try {
            return Files.getOwner(path, LinkOption.NOFOLLOW_LINKS).getName();
        } catch (IOException gone) {
            return String.valueOf(user);
        }
    }
}
