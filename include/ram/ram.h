// ram: a consistent distributed in-memory table. Includes the whole public interface, except the
// optional server.h.
#pragma once

#include "ram/async.h"
#include "ram/attempt.h"
#include "ram/batch.h"
#include "ram/change.h"
#include "ram/event.h"
#include "ram/export.h"
#include "ram/lock.h"
#include "ram/message.h"
#include "ram/moment.h"
#include "ram/node.h"
#include "ram/options.h"
#include "ram/owner.h"
#include "ram/snapshot.h"
#include "ram/status.h"
#include "ram/table.h"
#include "ram/ttl.h"
#include "ram/until.h"
#include "ram/version.h"
