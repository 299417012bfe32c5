// Runs the quick tests of the protocol, of a node's store, and of silos on nodes. They are meant for Windows and macOS,
// where ./test.sh does not run.
//
//   dotnet run scripts/portable-tests.cs [PROJECT...]    runs these test projects instead
#:property PublishAot=false
using System.Diagnostics;

var root = Path.GetDirectoryName((string?)AppContext.GetData("EntryPointFileDirectoryPath"));
string[] projects = args.Length > 0 ? args :
[
    "tests/unit/CasPaxos.Tests", "tests/unit/CasPaxos.Registers.Tests", "tests/integration/CasPaxos.Sqlite.Tests",
    "tests/integration/CasPaxos.Orleans.Nodes.Tests",
];

// With this variable, a test that needs PostgreSQL would fail where it is missing. Without it, the test is skipped.
Environment.SetEnvironmentVariable("CI", null);

var failed = Array.FindAll(projects, project =>
{
    string[] arguments = ["test", project, "-c", "Release", "--filter", "Category!=Slow"];
    using var test = Process.Start(new ProcessStartInfo("dotnet", arguments) { WorkingDirectory = root })!;
    test.WaitForExit();
    return test.ExitCode != 0;
});
if (failed.Length > 0)
{
    Console.Error.WriteLine($"Failed: {string.Join(' ', failed)}");
}

return failed.Length == 0 ? 0 : 1;
