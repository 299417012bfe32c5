using System.CommandLine;

namespace CasPaxos.Bench;

/// <summary>Makes the options of the benchmarks that take a count, a rate or a time.</summary>
internal static class NumberOption
{
    /// <summary>Returns an option that refuses a number below <paramref name="least"/>.</summary>
    public static Option<int> Create(string name, string description, int standard, int least = 1)
    {
        var option = new Option<int>(name) { Description = description, DefaultValueFactory = _ => standard };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out var number) && number < least)
            {
                result.AddError($"{name} is {number}, but must be at least {least}.");
            }
        });
        return option;
    }
}
