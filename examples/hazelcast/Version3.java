import com.hazelcast.core.Hazelcast;
import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.core.ILock;
import com.hazelcast.core.IMap;
import java.util.Arrays;
import java.util.List;

/** The distributed objects of Hazelcast 3.8. */
public class Version3 extends Server {
    /** A member takes blocks of 10,000 identifiers. It skips most, so that it needs new blocks during a partition. */
    private static final int SKIPPED = 499;

    private final HazelcastInstance member = Hazelcast.newHazelcastInstance(config());

    public static void main(String[] arguments) throws Exception {
        Version3 server = new Version3();
        while (server.member.getCluster().getMembers().size() < System.getenv("QUORATE_MEMBERS").split(",").length) {
            Thread.sleep(100);
        }
        server.serve();
    }

    @Override
    Object perform(String operation, String key, List<Long> numbers) {
        IMap<String, long[]> sets = member.getMap("sets");
        switch (operation) {
            case "read" -> { return member.getAtomicReference(key).get(); }
            case "write" -> member.getAtomicReference(key).set(numbers.get(0));
            case "cas" -> {
                Long expected = numbers.size() > 1 ? numbers.get(1) : null;
                return member.getAtomicReference(key).compareAndSet(expected, numbers.get(0)) ? null : REFUSED;
            }
            case "add" -> {
                while (!add(sets, key, numbers.get(0))) {
                    Thread.yield();
                }
            }
            case "read_set" -> { return Arrays.toString(sets.get(key)); }
            case "lock" -> {
                ILock lock = member.getLock(key);
                return !lock.isLockedByCurrentThread() && lock.tryLock() ? null : REFUSED;
            }
            case "unlock" -> member.getLock(key).unlock();
            case "generate" -> { return newId(); }
            case "enqueue" -> member.getQueue(key).add(numbers.get(0));
            case "dequeue" -> { return member.getQueue(key).poll(); }
            default -> throw new IllegalArgumentException(operation);
        }
        return null;
    }

    /** One attempt with the atomic operations of a map. */
    private static boolean add(IMap<String, long[]> sets, String key, long element) {
        long[] old = sets.get(key);
        if (old == null) {
            return sets.putIfAbsent(key, new long[] {element}) == null;
        }
        long[] next = Arrays.copyOf(old, old.length + 1);
        next[old.length] = element;
        return sets.replace(key, old, next);
    }

    private synchronized long newId() {
        for (int count = 0; count < SKIPPED; count++) {
            member.getIdGenerator("ids").newId();
        }
        return member.getIdGenerator("ids").newId();
    }
}
