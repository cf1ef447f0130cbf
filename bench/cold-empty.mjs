// Measures the startup of the runtime alone. Prints the milliseconds since the process started.
console.log(performance.now());
