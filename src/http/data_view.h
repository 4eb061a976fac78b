// /data.json: tables, keys and values, for the data view of the web page.
//
//   (no parameters)                     the largest tables
//   table [prefix] [cursor]             a page of keys
//   table key [element] [from]          a page of a value (value_page.h)
//
// It shows a user what commands would: listing keys needs SCAN, and a value needs the command that
// reads its type. Unlike SCAN, the list leaves out the keys that the user may not read.
//
// Any thread.
#pragma once

#include "access/catalogue.h"
#include "access/users.h"
#include "http/answer.h"
#include "http/query.h"
#include "ram/node.h"

namespace ram::http {

// `is_stale`: the read barrier has failed, which the answer then says.
Answer view_data(Node& node, const access::User& user, const access::Catalogue& catalogue,
                 const Query& query, bool is_stale);

}  // namespace ram::http
