// ram: a consistent distributed in-memory table. Includes the whole public interface.
#pragma once

#include "ram/attempt.h"
#include "ram/batch.h"
#include "ram/change.h"
#include "ram/event.h"
#include "ram/export.h"
#include "ram/message.h"
#include "ram/moment.h"
#include "ram/node.h"
#include "ram/options.h"
#include "ram/owner.h"
#include "ram/status.h"
#include "ram/table.h"
#include "ram/until.h"
#include "ram/version.h"
