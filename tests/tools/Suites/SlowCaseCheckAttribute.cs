using System.Diagnostics;
using System.Reflection;
using Xunit.v3;

[assembly: SlowCaseCheck]

namespace CasPaxos.Testing.Suites;

/// <summary>
/// Fails a default test that takes too long. Only <c>./test.sh --timing</c> checks this, because it has the machine for
/// itself and runs one test at a time.
/// </summary>
internal sealed class SlowCaseCheckAttribute : BeforeAfterTestAttribute
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);
    private static readonly bool IsOn = Environment.GetEnvironmentVariable("CASPAXOS_TIMING") == "1";
    private static long _began;

    public override void Before(MethodInfo methodUnderTest, IXunitTest test) => _began = Stopwatch.GetTimestamp();

    public override void After(MethodInfo methodUnderTest, IXunitTest test)
    {
        var took = Stopwatch.GetElapsedTime(_began);
        var isMarked = test.Traits.TryGetValue("Category", out var categories)
            && categories.Any(static category => category is "Slow" or "Long");
        if (IsOn && took > Limit && !isMarked)
        {
            Assert.Fail($"The test took {took}, but the limit is {Limit}. Make it cheaper, or give it the category "
                + "Slow. If it is the only default test of its feature, give it the category Long.");
        }
    }
}
