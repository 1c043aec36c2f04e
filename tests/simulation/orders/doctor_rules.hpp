#pragma once

#include "orders/machine_room.hpp"

/// What the doctor must achieve. A Violation's text is the rule, a colon, and the details.
namespace conclave::sim::orders {

/// The default step must not give up a restored cluster that members hold.
void check_advice(const Site& site, const advice::Report& report);

/// Does what the doctor and the members' last log lines say, which must end with one cluster and a content doctor.
void follow_the_doctor(MachineRoom& room, ObedientOperator person, const Machines& production);

}  // namespace conclave::sim::orders
