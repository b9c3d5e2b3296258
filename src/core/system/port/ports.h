/// The interfaces (ports) through which one core of a node accesses time, I/O and randomness.
#pragma once

namespace dlog {
class LogSink;
}

namespace dlog::port {

class Clock;
class Disk;
class Net;
class Spawn;
class Entropy;

/// References to one core's clock, I/O and randomness interfaces. Their implementations outlive all
/// code that uses them.
struct Ports {
    Clock& clock;
    Disk& disk;
    Net& net;
    Spawn& spawn;
    Entropy& entropy;
    LogSink& log;
};

}  // namespace dlog::port
