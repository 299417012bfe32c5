using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Direct;

/// <summary>Checks the limits of settings. All validators use it, so that their messages have the same form.</summary>
internal static class OptionLimits
{
    /// <param name="errors">Collects the messages.</param>
    extension(ValidateOptionsResultBuilder errors)
    {
        public void Within(long value, long min, long max, string name)
        {
            if (value < min || value > max)
            {
                errors.AddError($"{value} is outside {min} to {max}.", name);
            }
        }

        public void Within(TimeSpan value, TimeSpan min, TimeSpan max, string name)
        {
            if (value < min || value > max)
            {
                errors.AddError($"{value} is outside {min} to {max}.{Explain(value)}", name);
            }
        }

        public void AboveZero(TimeSpan value, TimeSpan max, string name)
        {
            if (value <= TimeSpan.Zero || value > max)
            {
                errors.AddError($"{value} is outside (0 s, {max}].{Explain(value)}", name);
            }
        }

        public void NotBelowZero(TimeSpan value, string name)
        {
            if (value < TimeSpan.Zero)
            {
                errors.AddError($"{value} is below 0.", name);
            }
        }
    }

    /// <summary>For .NET's own binder, 30 and 30:00:00 mean 30 days, which is easy to miss in 30.00:00:00.</summary>
    private static string Explain(TimeSpan value) => value.Days > 0
        ? $" That is {DurationText.Describe(value)}. Write the time with its unit, such as 30s or 20m."
        : "";
}
