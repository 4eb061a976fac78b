"""What the public headers let a program compile, and what they refuse.

    test_interface.py [COMPILER [CLASS]...]
"""

import subprocess
import sys
import unittest

from public_names import ROOT

COMPILER = sys.argv[1] if len(sys.argv) > 1 else "c++"


def complaints(source, *flags):
    done = subprocess.run([COMPILER, "-std=c++20", "-Wall", "-Wextra", "-Werror", "-fsyntax-only",
                           "-I", ROOT / "include", *flags, "-x", "c++", "-"],
                          input=source, capture_output=True, text=True, check=False)
    return done.stderr


class ReleasedPrograms(unittest.TestCase):
    def test_they_compile(self):
        self.assertEqual(complaints("""
            #include <ram/ram.h>
            #include <ostream>

            using Edit = std::function<void(ram::Attempt&)>;
            using Look = std::function<void(const ram::View&)>;
            auto transact = &ram::AsyncNode::transact;
            auto read_view = &ram::Collection::read;
            void calls(ram::Node& node, const ram::Hash& hash, const Edit& edit, const Look& look) {
              (void)ram::async(node).transact(edit, {});
              (void)ram::async(node).transact([](ram::Attempt&) { return ram::Status(); }, {});
              (void)hash.read(look, {});
              (void)hash.read([](const ram::View&) { return ram::Status(); }, {});
            }

            // Braces that do make one key.
            void braces(ram::Table& table, const char* text) {
              (void)table.erase({"a"});
              (void)table.erase({"abc", 2});
              (void)table.erase({text, text + 2});
              table.get(std::vector<std::string>{"a", "b"}, {}, nullptr);
            }

            // The program's own operator is chosen, and its own names stay unambiguous.
            namespace ram { int operator<<(std::ostream&, const Status&); }
            int print(std::ostream& out) { return out << ram::Status(); }
            struct Codec {};
            struct Rows {};
            using namespace ram;
            Codec codec;
            Rows rows;

            // The optional headers need no exceptions.
            #include <ram/await.h>
            #include <ram/local_cluster.h>
            #include <ram/typed_table.h>
            template class ram::TypedTable<std::tuple<int, std::string>, int>;
            """, "-fno-exceptions"), "")

    def test_their_own_codecs_win_over_the_built_in_ones(self):
        self.assertEqual(complaints("""
            #include <ram/typed_table.h>

            template <class T, char kByte>
            struct Own {
              static constexpr char kBytes[] = {kByte, 0};
              static constexpr std::string_view encode(T) { return kBytes; }
              static T decode(std::string_view) { return {}; }
            };
            enum class Color { kRed };
            enum class Size { kSmall };
            template <> struct ram::Codec<bool> : Own<bool, 'b'> {};
            template <> struct ram::Codec<Color> : Own<Color, 'c'> {};
            template <class T> requires std::is_enum_v<T> struct ram::Codec<T> : Own<T, 'e'> {};
            template <std::floating_point T> struct ram::Codec<T> : Own<T, 'f'> {};

            static_assert(ram::Codec<bool>::encode(true) == "b");
            static_assert(ram::Codec<Color>::encode(Color::kRed) == "c");
            static_assert(ram::Codec<Size>::encode(Size::kSmall) == "e");
            static_assert(ram::Codec<double>::encode(1) == "f");
            template class ram::TypedTable<int, bool>;
            template class ram::TypedTable<Size, Size>;
            template class ram::TypedTable<std::string, double>;
            auto update = &ram::TypedTable<int, Color>::update;
            """), "")


class Mistakes(unittest.TestCase):
    def test_each_is_refused_with_its_reason(self):
        is_gcc_12 = subprocess.run([COMPILER, "-dumpversion"], capture_output=True, text=True,
                                   check=True).stdout.split(".")[0].strip() == "12"
        two_literals = "deleted|ambiguous"
        get = '[&](auto... done) { return table.get("k", {}, done...); }'
        modify = "[&](ram::Attempt& a) { (void)ram::TypedTable<int, int>(table).modify(a, 1, %s); }"
        mistakes = {
            'table.get({"a", "b"})': two_literals,
            'table.erase({"a", "b"})': two_literals,
            'table.erase({"a", "b"}, {}, nullptr)': two_literals,
            'table.set("s").add({"a", "b"})': two_literals,
            'table.set("s").erase({"a", "b"}, {})': two_literals,
            'table.hash("h").get({"a", "b"})': two_literals,
            'table.hash("h").erase({"a", "b"})': two_literals,
            'table.sorted_set("z").erase({"a", "b"})': two_literals,
            'ram::TypedTable<std::string, int>(table).get({"a", "b"})': "no matching|convert",
            "ram::TypedTable<int, long double>(table).get(1)": "specialize ram::Codec",
            "ram::TypedTable<int, std::float_round_style>(table).get(1)": "specialize ram::Codec",
            modify % "[](int copy) { ++copy; }": "must take a V&",
            modify % "[](int&) { return ram::Status(); }": "must take a V&",
            "ram::TypedTable<double, int>(table).get(1)": "use integers, enums, strings and tuples",
            'ram::async_call([&](auto...) { return table.get("k"); })': "must pass `done...`",
            f"ram::async_call({get}, [](auto) {{}})": "this handler has no executor",
            'ram::co(table).get({"a", "b"})': two_literals,
            "ram::co(node).transact([](ram::Attempt&) -> asio::awaitable<void> { co_return; })":
                "cannot be a coroutine",
        }
        if is_gcc_12:
            mistakes[f"ram::async_call({get.replace('[&]', '[table]')})"] = "capture by reference"
            mistakes["ram::co(node).transact([table](ram::Attempt&) {})"] = "capture by reference"
            users = "ram::co(ram::TypedTable<int, User, UserCodec>(table))"
            mistakes[f'{users}.put(1, {{"ann", 3}})'] = "WithGcc12UseAVariable"
            mistakes[f'{users}.insert(1, User{{"ann", 3}})'] = "WithGcc12UseAVariable"

        # One run of the compiler for all, each under a file name of its own.
        source = """
            #include <ram/co.h>
            #include <ram/ram.h>
            extern ram::Node& node;
            struct User { std::string name; int age; };
            struct UserCodec {
              static std::string encode(const User&);
              static User decode(std::string_view);
            };
            """
        for number, call in enumerate(mistakes):
            source += (f'#line 1 "mistake_{number}"\n'
                       f"void mistake_{number}(ram::Table table) {{ (void){call}; }}\n")
        said = complaints(source, "-DASIO_HAS_CO_AWAIT")
        for number, (call, reason) in enumerate(mistakes.items()):
            with self.subTest(call):
                self.assertIn(f"mistake_{number}:1:", said)
                if reason == two_literals:
                    self.assertRegex(said, rf"mistake_{number}:1:\d+: error: .*({reason})")
                else:
                    self.assertRegex(said, rf"error: .*({reason})")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
